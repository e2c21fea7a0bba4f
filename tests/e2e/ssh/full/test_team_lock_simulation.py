"""The expensive tests of ``../test_team_lock_simulation.py``."""

from tests.e2e.ssh.test_team_lock_simulation import NAMES, Simulation
from tests.support.personal_team import PersonalTeam


def test_lock_of_a_stalled_connection_ends_within_a_minute(servers, folder):
    with PersonalTeam(folder, servers.isolated(), NAMES) as team:
        Simulation(team, 0, heartbeat="").run("stall")
