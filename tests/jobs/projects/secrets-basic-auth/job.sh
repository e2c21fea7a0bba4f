#!/bin/bash
# A staff page asks for a password, whose hash a command writes once.
echo staff-only-2027 | preflight secret encrypt staff --from-stdin
apply site.yml
nginx
prints Rota curl -sf -u staff:staff-only-2027 http://127.0.0.1:8080/
not curl -sf -u staff:wrong http://127.0.0.1:8080/
