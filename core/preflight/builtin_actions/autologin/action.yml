name: preflight/autologin
description: Signs an account in automatically when Windows starts.

inputs:
  username: {type: string, default: "", description: "the account to sign in; required unless enabled is false"}
  password: {type: string, default: "", description: "the account's password, which is stored as an LSA secret"}
  domain: {type: string, default: ".", description: "the account's domain, or a dot for a local account"}
  enabled: {type: bool, default: true, description: "false turns automatic sign-in off and removes the stored password"}

tasks:
  - name: Sign in by itself
    automatic_logon:
      username: "{{ username }}"
      password: "{{ password }}"
      domain: "{{ domain }}"
      enabled: "{{ enabled }}"
