#!/bin/bash
# A token is passed for one run, and replaces a line in a file that is already private.
printf 'url=https://metrics.example.org\ntoken=CHANGE_ME\n' >/etc/agent.conf
chmod 600 /etc/agent.conf
printf tok_4f9a81c2d7 >~/token
apply site.yml --secret-var token=@"$HOME/token"
prints $'url=https://metrics.example.org\ntoken=tok_4f9a81c2d7' cat /etc/agent.conf
prints 600 stat -c %a /etc/agent.conf
not grep -r tok_4f9a81c2d7 .
