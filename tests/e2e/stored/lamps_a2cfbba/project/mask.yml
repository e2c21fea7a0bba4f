tasks:
  - {name: Log in, module: lamp, params: {step: mask}}
