tasks:
  - {name: Firmware, module: lamp, for_each: [first, second], params: {step: "{{ item }}"}}
