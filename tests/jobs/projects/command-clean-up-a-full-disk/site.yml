tasks:
  - name: Clear the full temporary folder
    shell:
      script: |
        #!/bin/bash
        [[ -e /tmp/junk ]] && rm /tmp/junk
      unless: [test, "!", -e, /tmp/junk]
  - name: Delete the kiosk's old logs, and shorten a title
    become: {user: kiosk}
    shell:
      script: |
        #!/bin/bash
        find ~ -name '*.log' -delete
        title=Café-Kiosk
        echo "${title:0:4}" >~/title
      creates: /home/kiosk/title
