common_user: kiosk
common_home: /home/{{ common_user }}
