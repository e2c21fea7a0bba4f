"""Other systems' facts, from their release files, against Ansible's own parsing code."""

import platform
from pathlib import Path
from types import SimpleNamespace

import pytest

from preflight.run.target.ansible_facts import hardware, posix, windows
from preflight.run.target.ansible_facts.report import Report
from preflight.templating.results import Unavailable
from tests.support.platforms import needs_linux


def system(os_release, lsb="", **files):
    """Return a system's files below /etc, and what lsb_release prints."""
    named = {name.replace("_release", "-release"): text for name, text in files.items()}
    labels = ("Distributor ID", "Description", "Release", "Codename")
    output = "".join(f"{a}:\t{b}\n" for a, b in zip(labels, lsb.split(";"), strict=False) if lsb)
    return {"os-release": os_release.replace(";", "\n"), **named}, output


def debian(name, identifier, version, codename):
    return (
        f'PRETTY_NAME="{name} GNU/Linux {version} ({codename})";NAME="{name} GNU/Linux";'
        f'VERSION_ID="{version}";VERSION="{version} ({codename})";VERSION_CODENAME={codename};'
        f"ID={identifier}"
    )


def red_hat(name, identifier, version, codename, **files):
    text = (
        f'NAME="{name}";VERSION="{version} ({codename})";ID="{identifier}";VERSION_ID="{version}"'
    )
    return system(text, **{"redhat_release": f"{name} release {version} ({codename})", **files})


CENTOS_7 = "CentOS Linux release 7.9.2009 (Core)"
STREAM = "CentOS Stream release 9"
SYSTEMS = {
    "debian": system(debian("Debian", "debian", 12, "bookworm"), debian_version="12.11"),
    "debian testing": system(
        'PRETTY_NAME="Debian GNU/Linux forky/sid";NAME="Debian GNU/Linux";VERSION_CODENAME=forky;'
        "ID=debian",
        "Debian;Debian GNU/Linux forky/sid;n/a;forky",
        debian_version="forky/sid",
    ),
    "raspberry pi os, 32 bits": system(
        debian("Raspbian", "raspbian", 11, "bullseye") + ";ID_LIKE=debian",
        "Raspbian;Raspbian GNU/Linux 11 (bullseye);11;bullseye",
        debian_version="11.9",
    ),
    "ubuntu": system(
        'PRETTY_NAME="Ubuntu 24.04.1 LTS";NAME="Ubuntu";VERSION_ID="24.04";'
        'VERSION="24.04.1 LTS (Noble Numbat)";VERSION_CODENAME=noble;ID=ubuntu;ID_LIKE=debian',
        debian_version="trixie/sid",
        lsb_release="DISTRIB_ID=Ubuntu\nDISTRIB_RELEASE=24.04\nDISTRIB_CODENAME=noble\n"
        'DISTRIB_DESCRIPTION="Ubuntu 24.04.1 LTS"',
    ),
    "mint": system(
        'NAME="Linux Mint";VERSION="21.3 (Virginia)";ID=linuxmint;ID_LIKE="ubuntu debian";'
        'VERSION_ID="21.3";VERSION_CODENAME=virginia;UBUNTU_CODENAME=jammy'
    ),
    "lmde": system('NAME="LMDE";VERSION_ID="6";VERSION_CODENAME=faye;ID=linuxmint;ID_LIKE=debian'),
    "fedora": system(
        'NAME="Fedora Linux";VERSION="41 (Server Edition)";ID=fedora;VERSION_ID=41;'
        'VERSION_CODENAME=""',
        redhat_release="Fedora release 41 (Forty One)",
    ),
    "rhel": red_hat("Red Hat Enterprise Linux", "rhel", "9.4", "Plow"),
    "rocky": red_hat("Rocky Linux", "rocky", "9.4", "Blue Onyx"),
    "alma": red_hat("AlmaLinux", "almalinux", "9.4", "Seafoam Ocelot"),
    "centos": red_hat(
        "CentOS Linux", "centos", "7", "Core", centos_release=CENTOS_7, redhat_release=CENTOS_7
    ),
    "centos stream": system(
        'NAME="CentOS Stream";VERSION="9";ID="centos";VERSION_ID="9"',
        centos_release=STREAM,
        redhat_release=STREAM,
    ),
    "oracle": system(
        'NAME="Oracle Linux Server";VERSION="9.4";ID="ol";VERSION_ID="9.4"',
        oracle_release="Oracle Linux Server release 9.4",
        redhat_release="Red Hat Enterprise Linux release 9.4 (Plow)",
    ),
    "alpine": system('NAME="Alpine Linux";ID=alpine;VERSION_ID=3.20.3', alpine_release="3.20.3"),
    "arch": system('NAME="Arch Linux";ID=arch;BUILD_ID=rolling', arch_release=""),
    "arch with lsb": system(
        'NAME="Arch Linux ARM";ID=archarm', "Arch;Arch Linux;rolling;n/a", arch_release=""
    ),
}


def parsed(module=posix, **texts):
    lines = (f"{key}={line}" for key, text in texts.items() for line in text.splitlines() or [""])
    return module.parse(Report("\n".join(lines)))


def facts_of_ansible(root, lsb, monkeypatch):
    """Run Ansible's collectors on the files below ``root``."""
    pytest.importorskip("ansible")
    from ansible.module_utils.common import sys_info
    from ansible.module_utils.distro import LinuxDistribution
    from ansible.module_utils.facts.system import distribution
    from ansible.module_utils.facts.system.lsb import LSBFactCollector

    def inside(function):
        return lambda path, **options: function(f"{root}{path}", **options)

    for name in ("_file_exists", "get_file_content", "get_file_lines"):
        monkeypatch.setattr(distribution, name, inside(getattr(distribution, name)))
    distro = LinuxDistribution(root_dir=str(root))
    vars(distro)["_lsb_release_info"] = distro._parse_lsb_release_content(lsb.splitlines())
    monkeypatch.setattr(sys_info, "distro", distro)
    monkeypatch.setattr(platform, "system", lambda: "Linux")
    module = SimpleNamespace(
        get_bin_path=lambda _: lsb and "lsb_release", run_command=lambda *_, **__: (0, lsb, "")
    )
    collector = LSBFactCollector()
    collector._lsb_release_file = inside(collector._lsb_release_file)
    return distribution.Distribution(module).get_distribution_facts() | collector.collect(module)


@pytest.mark.parametrize("name", SYSTEMS)
def test_distribution_is_named_as_in_ansible(name, tmp_path: Path, monkeypatch):
    files, lsb = SYSTEMS[name]
    (tmp_path / "etc").mkdir()
    for file, text in files.items():
        (tmp_path / "etc" / file).write_text(text and f"{text}\n")
    expected = facts_of_ansible(tmp_path, lsb, monkeypatch)
    ours = parsed(system="Linux", lsb_release=lsb, **files)
    keys = [key for key in ours if key.startswith(("distribution", "os_family", "lsb"))]
    assert len(keys) == 6
    assert {key: ours[key] for key in keys} == {key: expected[key] for key in keys}


INTEL = (
    "processor: {n};vendor_id: a;model name: b;physical id: {socket};siblings: 4;core id: {core};"
    "cpu cores: 2;flags: vme"
)


@pytest.mark.parametrize(
    ("machine", "entry"),
    [
        ("aarch64", "processor: {n};BogoMIPS: 108.00"),
        ("armv7l", "processor: {n};model name: ARMv7"),
        ("x86_64", INTEL),
    ],
)
@needs_linux("Ansible looks for /proc/cpuinfo")
def test_processors_are_counted_as_in_ansible(machine, entry, monkeypatch):
    linux = pytest.importorskip("ansible.module_utils.facts.hardware.linux")
    entries = (entry.format(n=n, socket=n // 4, core=n % 2) for n in range(8))
    lines = ";".join(entries).split(";")
    monkeypatch.setattr(linux, "get_file_lines", lambda path: lines if "cpuinfo" in path else [])
    expected = linux.LinuxHardware(None).get_cpu_facts({"ansible_architecture": machine})
    ours = parsed(machine=machine, cpuinfo="\n".join(lines))
    for name in ("processor_count", "processor_vcpus"):
        assert ours[name] == expected[name]


def test_other_distribution_is_not_guessed():
    facts = parsed(system="Linux", **{"os-release": 'NAME="SLES"\nID=sles\nID_LIKE=debian'})
    assert "rules for SLES" in facts["os_family"].explanation


def test_macos():
    facts = parsed(
        system="Darwin", machine="arm64", nodename="a.local", macos="14.5", kernel="23.5"
    )
    unknown = {name for name, value in facts.items() if isinstance(value, Unavailable)}
    assert unknown == {"fqdn", "default_ipv4", "user_id", "user_dir", *hardware.FACTS}
    assert [value for name, value in facts.items() if name not in unknown] == [
        *("Darwin", "MacOSX", "Darwin", "14.5", "14", "23.5", {}, "arm64", "a", "a.local")
    ]


def test_windows_without_wmi_does_not_guess():
    facts = parsed(windows, version="10.0.22631.0", hostname="Foyer", domain="example.org")
    assert isinstance(facts["distribution"], Unavailable)
    assert (facts["distribution_major_version"], facts["fqdn"]) == ("10", "Foyer.example.org")
    assert "default_ipv4" not in facts


@pytest.mark.parametrize(
    ("names", "fqdn"),
    [("127.0.1.1 pi pi.example.org", "pi.example.org"), ("::1 a b", "a"), ("", "pi")],
)
def test_fqdn_is_the_first_name_with_a_dot(names, fqdn):
    assert parsed(nodename="pi", names=names)["fqdn"] == fqdn


def test_default_address_is_empty_without_a_route():
    assert parsed(system="Linux", route="", addresses="inet 127.0.0.1/8 lo")["default_ipv4"] == {}
