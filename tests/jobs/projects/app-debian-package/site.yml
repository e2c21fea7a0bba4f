tasks:
  - name: Tools
    system_package:
      packages:
        - curl
        - jq
  - name: Printer software
    system_package:
      src: ticket-printer_1.2_all.deb
  - name: Paper
    file_line:
      path: /etc/ticket-printer.conf
      like: paper=*
      line: paper=roll
