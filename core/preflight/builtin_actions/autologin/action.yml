name: preflight/autologin
description: Logs an account in automatically when Windows starts (auto-login).

inputs:
  username: {type: string, default: "", description: "the account to log in; required unless enabled is false"}
  password: {type: string, default: "", description: "the account's password, which is stored as an LSA secret"}
  domain: {type: string, default: ".", description: "the account's domain, or a dot for a local account"}
  enabled: {type: bool, default: true, description: false turns auto-login off and removes the stored password}

tasks:
  - name: Sign in by itself
    automatic_logon:
      username: "{{ username }}"
      password: "{{ password }}"
      domain: "{{ domain }}"
      enabled: "{{ enabled }}"
