# The top of the launcher, with its rule, states and files. It sets no variable.
#
# The parts in this folder are joined in the order of their names, each without its header, which
# ends at the first empty line. Nothing is rendered. A target gets the result as preflight-app.
#
# All variables are global. A function returns its results in them, since a subshell would cost an
# idle machine a process. So each header lists what its part sets. A name that a part sets "for
# itself" means nothing to the others, and they may reuse it.

#!/bin/sh
# Written by preflight/linux-desktop. Keeps apps running in a desktop, and controls them.
#
# The rule. An app is up while its command runs or, if that exited with 0, a program that it left
# behind. Once it has shown a window, it needs a window. Otherwise it has ended, and is restarted.
# A program, unlike a script, answers for the windows of its children for as long as it runs.
# Two facts overrule the windows, which we can only infer. If the command had a window of its own,
# only what has started in its last minute outlives it. And a window that closed before the probe
# first passed does not count.
# A missing window or a failing probe is a fault. After 30 seconds of a fault, the app is restarted.
#
# The states, as "status" shows them:
#
#   starting      it waits for wait_for or its next start, is not yet 15 seconds old, or starts slowly
#   healthy       it has been up for 15 seconds
#   unhealthy     it crashed in its first hour or twice within an hour, keeps ending, or has a fault
#   stopped       by the playbook, or by hand
#   paused        someone works on the machine, so nothing is restarted
#   updating      it is closed while its files are swapped
#   not-running   it has no launcher, usually because its account is not signed in
#
# The browser is also starting until it has drawn its page, and unhealthy while that has failed.
# Its extension keeps reporting that it is alive. Those reports take the place of a probe.
#
# The desktop starts one launcher for each app, with "run". Root never talks to a launcher. It
# changes these files in /etc/preflight/apps/NAME, which the launcher polls:
#
#   settings, environment   how the app is started
#   next/                   the same two, as the action wrote them. They take effect with the new
#                           build, so the old one keeps its command during a long upload
#   stopped                 the app must not run. It holds "declared" if the playbook says so
#   held                    the same during a swap, up to a deadline in case the controller is lost
#   request                 changes whenever the app is to start afresh
#   build                   a line that names the build, for "status"
#   ../../changed           gets a new token from every apply that changes the machine
#
# The launcher keeps its log, its status, a lock and the desktop's variables in the account's
# ~/.local/state/preflight. Root reads none of them. The count of crashes ends with the launcher.
# The browser's reports are in /dev/shm, where they need no free disk and wear no SD card.
# So is $PREFLIGHT_DETAILS, which an app may replace with two lines: details for "status", and a
# remark for "health" too. Neither changes a verdict.
#
# An app's processes are recognised by a mark: their limit of file locks, which Linux hands down to
# every child but does not enforce. Other marks get lost: a stub's child changes its parent, a daemon
# its session, and Chromium and Electron leave their cgroup and overwrite their environment.

# shellcheck disable=SC3013 # every sh on Linux has "test -ef"
# shellcheck source=/dev/null # the files that we source exist only on the target
