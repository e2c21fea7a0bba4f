#!/bin/bash
# An unchanged apply starts no more shells, and sends no more scripts, than with 0.18.0.
unchanged_costs_no_more() {
    local before now
    before=$(PYTHONPATH=$OLD_PATH "$PYTHON" count.py "$1" | tail -n 1)
    now=$("$PYTHON" count.py "$1" | tail -n 1)
    echo "round trips of $1: $before before, $now now"
    ((now <= before)) || fail "$1 takes $now round trips instead of $before"
}
become_colleague ana
cp ~/project/count.py .
echo '{tasks: [{id: a, file: {dest: a, content: a}},
  {become: true, on_change: [a], shell: {script: "true"}}]}' >handler.yml
old apply site.yml
old apply handler.yml
old apply poster.yml
unchanged_costs_no_more handler.yml
unchanged_costs_no_more site.yml # which shares the files
become_colleague bob
set_volume 10
apply site.yml
become_colleague ana
git pull --quiet ~/bob main
old apply site.yml
unchanged_costs_no_more site.yml
unchanged_costs_no_more poster.yml
