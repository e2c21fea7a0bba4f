name: preflight/linux-hours
description: Keeps the screen dark and silent at night for linux-kiosk, which uses this action.

inputs:
  screen_hours: {default: [], description: the hours during which the display and the sound are on}
  state: {type: string, default: present, choices: [present, absent], description: "present, or absent to remove the hours"}

# linux-kiosk has checked the hours, and restarts its session after a change here.
tasks:
  # Also without hours, when it restores what earlier hours have muted, and exits.
  - name: Write the script
    when: state == 'present'
    file: {dest: &script /etc/preflight/kiosk/hours.sh, src: hours.sh, mode: "0755", owner: root}

  - name: Write the timetable
    when: state == 'present' and (screen_hours | _hours).timetable != []
    file:
      dest: &timetable /etc/preflight/kiosk/timetable
      content: |
        {{ (screen_hours | _hours).timetable | join('\n') }}
      mode: "0644"
      owner: root

  - name: Remove the timetable
    when: state == 'present' and (screen_hours == [] or screen_hours | trim == '')
    file: {dest: *timetable, ensure: absent}

  - name: Restore the sound
    when: state == 'absent'
    shell:
      cmd: *script
      args: [remove]
      unless: [sh, -c, '[ ! -e "$0" ] || { echo "the hours would end"; exit 1; }', *timetable]
