"""The forms of times, process IDs and generated names, as regular expressions with examples.

``incidentals.py`` joins them into one pattern. A whole match is incidental, so a label that must
stay is in a lookbehind, or outside the group ``pids``. To keep the search linear, bound each
repeat, or let it start only at the beginning of a word.
"""

_MONTH = "(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)"
_WEEKDAY = "(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?"
_ZONE = r"(?: ?[AP]M\b)?(?:Z| ?[+-]\d\d:?\d\d\b| (?:UTC|GMT)\b)?"
_UNIT = r"(?:[nuµm]?s|(?:milli)?seconds?|m?secs?|minutes?|mins?|hours?)"

TIMES = [
    # 2027-01-05T12:40:44.120Z, and 2027-01-05T12_40_44_123Z in the name of a file
    rf"(?<!\d)\d{{4}}-\d\d-\d\d[T_]\d\d[:_-]\d\d[:_-]\d\d(?:[.,_]\d{{1,9}})?{_ZONE}",
    # 2027-01-05, 2027/01/05
    r"(?<!\d)20\d\d[-/]\d\d[-/]\d\d(?!\d)",
    # 1/5/2027, 5.1.2027
    r"\b\d\d?[./]\d\d?[./]20\d\d\b",
    # 20270105T124044, and the ID of a run: 20270105-124044-3fa9
    r"(?<!\d)20\d{6}[T_-]?\d{6}(?:-[0-9a-f]{4}\b)?(?!\d)",
    # Tue, 05 Jan 2027; 05/Jan/2027:12:40:44; Jan  5
    rf"\b{_WEEKDAY}(?:\d\d?[ /-]{_MONTH}[ /-]\d{{4}}(?::\d\d:\d\d:\d\d)?|{_MONTH}  ?\d\d?)\b",
    # 12:40, 11:59:59 AM. The surroundings tell a time from a MAC address, and from app.js:12:34.
    rf"(?<![\w:.-])(?<!line )[0-2]?\d:[0-5]\d(?::[0-6]\d(?:[.,]\d{{1,9}})?)?{_ZONE}(?!:?\w)",
    # Unix time: 1799152844, 1799152844120, 1799152844.12
    r"\b1[6-9]\d{8}(?:\d{3}|\.\d{1,9})?\b",
    # The kernel's log: [   12.345678]
    r"\[ {0,8}\d{1,9}\.\d{6}\]",
    # A duration: 2013 ms, 59.2s, 1m3s, but not intro-30s.mp4
    rf"(?<![\w./-])(?:\d{{1,9}}(?:h|m|min) ?){{0,2}}\d{{1,9}}(?:\.\d{{1,9}})? ?{_UNIT}\b(?!\.\w)",
]

_NOT_AFTER_A_CODE_LABEL = (
    r"(?i:(?<!error)(?<!error )(?<!errno)(?<!code)(?<!code )(?<!status)(?<!status )(?<!http))"
)

PROCESS_IDS = [
    # pid 812, "ppid": 1, process 812, 813
    r"(?i:\b(?:p?pid|process(?: id)?)[\"']?[ :=#(]{1,3})(?P<pids>\d+(?:, \d+){0,99})\b",
    # [4812], but not error [1603]. Three digits may be an HTTP status, except as in player[812]:
    _NOT_AFTER_A_CODE_LABEL + r"(?:\[\d{4,7}\]|(?<=\w)\[\d{3}\](?=:))",
    # (node:812), /proc/812, kill: (812)
    r"(?<=\(node:)\d+|(?<=/proc/)\d+|(?<=kill: \()\d+",
    # A shell: "sh: line 3:   812 Killed"
    r"(?<=: ) {0,6}\d+(?= (?:Killed|Aborted|Terminated|Segmentation fault|Bus error))",
    # Chromium: [812:830:0105/124044.120345:ERROR
    r"\[\d{1,7}:\d{1,7}:\d{4}/\d{6}\.\d{1,6}",
    # nginx: [error] 812#812:
    r"(?<=\] )\d{1,7}#\d{1,7}(?=:)",
]

# A shell's $$ in the name of a file. Unlike the lists above and below, these forms do not show that
# the rest of the name is generated.
PROCESS_IDS_IN_NAMES = [
    # player.812.tmp
    r"(?<=\w[._-])\d{1,7}(?=\.te?mp\b)",
    # nofile.2598, but not libcef.so.5735, error.1603 or backup.2027
    r"(?<=[a-z]\.)(?<!\.so\.)(?<!rror\.)(?<!code\.)(?!20\d\d\b)\d{4,7}(?![\w-]|\.\w)",
]

GENERATED = [
    # A UUID
    r"\b[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}\b",
    # A hash or a container's ID, with at least one letter: 0123456789ab
    r"\b(?=\d*[a-fA-F])[0-9a-fA-F]{12,}\b",
    # An address in memory: at 0x7f9996a832d0
    r"(?<=\bat )0x[0-9a-fA-F]{9,16}\b",
    # The suffix of a file that is being written: video.mp4.3fa9c01
    r"(?<=\w\.)(?=[a-f]*\d)[0-9a-f]{7,}\b",
    # preflight's own temporary files
    r"\.preflight-[\w-]{1,64}\.tmp\b|\bpreflight-[0-9a-f]{16}\b",
    # The default name of mktemp: tmp.Xk3abQ91zz
    r"\btmp\.[A-Za-z0-9]{10}\b",
    # A host key's fingerprint, and its line: known_hosts:12
    r"SHA256:[\w+/]+|(?<=hosts:)\d+",
    # The local port of a connection: 192.0.2.1:51234->192.0.2.2:443
    r"(?<=:)\d{5}(?=->)",
]

# gate:2201, port 2201. A port is incidental only where it is a part of the machine's own address.
PORT = r"(?:(?<=:)|(?<=port ))\d+\b"
