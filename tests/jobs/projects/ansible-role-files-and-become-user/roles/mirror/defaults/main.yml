mirror_user: mirror
mirror_home: /var/lib/mirror
