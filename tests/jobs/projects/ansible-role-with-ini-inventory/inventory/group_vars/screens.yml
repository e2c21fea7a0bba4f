sign_fullscreen: yes
