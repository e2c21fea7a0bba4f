"""Manages Chocolatey packages, under the module name that Preflight 2.0 uses.

```yaml
- name: Player
  choco_package:
    packages: [{id: vlc, params: "/Language:de"}]
```

This is another name for [chocolatey_package](chocolatey_package.md).
"""

from preflight.modules.windows import chocolatey_package

BUILTIN = chocolatey_package.BUILTIN._replace(ansible={}, param_hints={})
