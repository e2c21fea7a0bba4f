tasks:
  - file_line: {path: /boot/firmware/cmdline.txt, line: consoleblank=0}
