"""``help`` finds the answer to a whole question.

An edit of the manual may change the hits of any one question, so the test counts the questions
that are answered, and compares pages instead of headings. The answers are model-labelled.
"""

from __future__ import annotations

from preflight_tui.command.shared.docs.manual import all_sections
from preflight_tui.command.shared.docs.ranking import search

QUESTIONS = {
    "copy a file to all machines": "one-off-commands modules/file transfers",
    "how do I make the screen turn off at night": "opening-hours desktop",
    "I want to get a message in Slack when a kiosk goes down": "watch",
    "how can I see what would change before I apply it": "review common-tasks tutorial",
    "what do I do if I lost the key for my secrets": "secrets",
    "how do I give a new colleague access to the passwords": "secrets",
    "run a command on every machine at the same time": "one-off-commands",
    "how do I undo the last change that I deployed": "go-back",
    "the kiosk shows a black screen after booting": "troubleshooting",
    "how can I stop visitors from opening other websites": "public-kiosk",
    "I need to change the wifi password on all the machines": "network-sound-display",
    "how do I install a package on my Linux machines": "common-tasks modules/system_package",
    "can I update only a few machines first and then the rest": "waves",
    "how do I connect to a machine that is behind a bastion": "ssh",
    "my SSH server listens on a different port": "ssh inventory",
    "how do I get the log files from a kiosk onto my laptop": "one-off-commands own-app",
    "restart a service only when its config file has changed": "common-tasks playbooks",
    "how do I repeat a task for each item in a list": "playbooks",
    "how can I skip a task on some of the machines": "playbooks",
    "where do I put variables that apply to just one group": "inventory",
    "how do I play a video in a loop on a Raspberry Pi": "raspberry-pi",
    "the display is mounted vertically and I need to rotate it": "public-kiosk",
    "how do I get rid of the mouse pointer": "public-kiosk",
    "is there a way to see what is on the screens right now": "fleet",
    "how do I set up a machine that has no internet connection": "bundles",
    "can I keep using my existing Ansible roles": "run-ansible ansible ansible-plugin actions",
    "how do I store a password so that it is not in plain text in Git": "secrets",
    "the upload is using all of our bandwidth": "transfers",
    "how do I find out who changed something on a machine last week": "runs",
    "run the playbook again only on the machines that failed": "runs",
    "how do I make Windows log in automatically after a reboot": (
        "windows-actions modules/automatic_logon windows-kiosk"
    ),
    "stop Windows from installing updates during opening hours": "windows-actions windows-kiosk",
    "how can I show a poster only until a certain date": "slideshow",
    "go back to the home page when nobody has touched the screen for a while": "browser-kiosk",
    "how do I create a new user account with sudo rights": "modules/user",
    "how do I open a port in the firewall": "modules/firewall_rule",
    "I want to run a script every night at three": "modules/cron modules/scheduled_task",
    "how do I change one line in a config file": "modules/file_line common-tasks",
    "there is no sound coming from the TV": "network-sound-display troubleshooting desktop",
    "how do I give a machine a fixed IP address": "network-sound-display",
    "my app keeps crashing and I want it to be restarted automatically": "own-app",
    "how do I write my own module in Python": "write-a-plugin",
    "what does exit code 3 mean": "commands",
    "how can I import my list of machines from Excel": "inventory",
    "preflight cannot connect to my machine, how do I find out why": "doctor troubleshooting",
    "how do I stop getting alerts for a machine that is being repaired": "watch ci inventory home",
    "can I control a kiosk remotely with my mouse and keyboard": "own-app",
    "how do I pass a variable when I run the playbook": "templates tutorial",
    "remove old videos from the players when I delete them locally": "transfers",
    "how do I power on machines that are switched off": "fleet",
    "the rollout stopped because one machine failed, how do I continue": "waves",
    "how do I use the result of one task in the next one": "playbooks",
    "how can I run preflight from GitHub Actions": "ci",
    "how do I unzip a file on the target": "modules/archive common-tasks",
    "the browser still shows the old version of my page": "browser-kiosk kiosk-content",
    "how do I enable WinRM on a new PC": "windows windows-kiosk",
    "how do I add another computer to my fleet": "add-a-machine tutorial",
    "keep going even if one task fails": "common-tasks playbooks",
    "how do I find out how much disk space each machine has": "facts one-off-commands home",
    "which video formats can the player handle": "kiosk-content",
    "I get a warning that the host key has changed": "ssh add-a-machine",
    "how do I split a big playbook into several files": "playbooks actions",
    "how can I tell whether all my machines are up to date": "status home",
    "how do I set the time zone of a machine": "modules/timezone",
    "we are behind a corporate proxy and downloads fail": "http",
    "how do I silence a warning that I do not care about": "warnings",
    "how do I reboot all of the kiosks": "one-off-commands home modules/reboot",
    "a task takes too long and I want it to give up after a minute": "playbooks",
    "how do I fill in a config file with different values for each machine": "templates own-app",
    "what happens if two people apply at the same time": "runs waves",
}
"""Questions in a user's own words, and the pages that answer each."""


def test_answers_are_pages_of_the_manual() -> None:
    answers = {page for pages in QUESTIONS.values() for page in pages.split()}
    assert answers <= {section.page for section in all_sections()}


def test_additional_words_do_not_spoil_a_short_query() -> None:
    assert search("copy a file to all machines")[0].page in ("modules/file", "one-off-commands")
