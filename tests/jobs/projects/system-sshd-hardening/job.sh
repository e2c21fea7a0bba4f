#!/bin/bash
# Single lines harden Debian's sshd_config, and give three accounts settings of their own.
machine lobby 2201
on lobby sh -c 'echo PasswordAuthentication yes >/etc/ssh/sshd_config.d/50-cloud-init.conf'
apply site.yml
uses() { on lobby sshd -T -C "user=$1,host=pc,addr=127.0.0.1" | sed -n "s/^$2 //p" | xargs; }
prints no uses deploy passwordauthentication
prints no uses deploy x11forwarding
prints no uses deploy permitrootlogin
prints 'deploy kiosk' uses deploy allowusers
prints 'sftp internal-sftp' uses deploy subsystem
prints 4 uses deploy maxauthtries
prints none uses deploy forcecommand
prints yes uses deploy allowtcpforwarding
prints internal-sftp uses upload forcecommand
prints yes uses upload passwordauthentication
prints no uses kiosk allowtcpforwarding
prints 2 uses kiosk maxauthtries
prints 1 uses tunnel maxauthtries
