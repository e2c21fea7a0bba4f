tasks:
  - {name: Ask, module: lamp, params: {step: forward}}
