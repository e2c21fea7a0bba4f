"""An Ansible module that writes a label, with code that it shares with its collection."""

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.museum.tools.plugins.module_utils.frames import framed


def main():
    params = {"path": {"type": "path", "required": True}, "text": {"required": True}}
    module = AnsibleModule(params)
    path, content = Path(module.params["path"]), framed(module.params["text"])
    is_changed = not path.exists() or path.read_text() != content
    if is_changed:
        path.write_text(content)
    module.exit_json(changed=is_changed)


if __name__ == "__main__":
    main()
