#!/bin/bash
# A proxy is set for apt and for login shells, and automatic updates are turned on.
apply site.yml
mentions 'Acquire::http::Proxy "http://proxy.example.org:3128";' apt-config dump
mentions 'APT::Periodic::Unattended-Upgrade "1";' apt-config dump
prints localhost,127.0.0.1,.example.org bash -lc 'printenv no_proxy'
grep -x 'https_proxy="http://proxy.example.org:3128"' /etc/environment
