# shellcheck shell=bash
# Each script of this folder runs after this one, in the project of the job "team-own-accounts".
machine lobby 2201
colleague lobby ana sudo
colleague lobby bob sudo
echo '*.mp4' >.gitignore
cat >>site.yml <<'END'
health:
  - name: Plays
    shell: {script: '! grep -q bad /etc/player-volume'}
END
cat >name.yml <<'END'
{become: true, tasks: [{file: {dest: /etc/hostname, content: "{{ target.name }}\n"}}]}
END
commit 'Add the player'
for name in ana bob; do git clone --quiet . ~/"$name"; done

set_volume() {
    echo "$1" >volume.txt
    commit "Set the volume to $1"
}
