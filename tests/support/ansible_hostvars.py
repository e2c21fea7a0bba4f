"""Print ``groups`` and the rendered ``hostvars`` of ansible-core for each inventory file given.

The templates in the file ``templates.json`` beside an inventory are rendered for its first host.
"""

from __future__ import annotations

import json
import sys
from importlib import import_module
from pathlib import Path


def _read(file: str) -> dict[str, object]:
    loader = import_module("ansible.parsing.dataloader").DataLoader()
    inventory = import_module("ansible.inventory.manager").InventoryManager(loader, [file])
    manager = import_module("ansible.vars.manager").VariableManager(loader, inventory)
    hostvars = import_module("ansible.vars.hostvars").HostVars(inventory, manager, loader)
    names = json.loads(sys.argv[1])
    api = import_module("ansible.template")
    variables = manager.get_vars(host=inventory.get_host(next(iter(hostvars))))
    templar = api.Templar(loader, variables={**variables, "hostvars": hostvars})
    templates = json.loads(Path(file).with_name("templates.json").read_text())
    return {
        "rendered": {text: templar.template(api.trust_as_template(text)) for text in templates},
        "groups": inventory.get_groups_dict(),
        "hostvars": {
            host: {name: hostvars[host][name] for name in names if name in hostvars[host]}
            for host in hostvars
        },
    }


if __name__ == "__main__":
    import_module("ansible.plugins.loader").init_plugin_loader()
    print(json.dumps([_read(file) for file in sys.argv[2:]]))
