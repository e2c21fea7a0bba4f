from tests.support.ansible_site import site  # noqa: F401
from tests.support.ssh_fixtures import folder, servers  # noqa: F401
