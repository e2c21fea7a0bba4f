#!/bin/bash
# An account's password comes from a secret, and is changed a year later.
has_password() {
    perl -e 'my $hash = (getpwnam "guide")[1]; exit(crypt($ARGV[0], $hash) ne $hash)' "$1"
}
echo first-Winter-26 | preflight secret encrypt guide --from-stdin
apply site.yml
has_password first-Winter-26

echo second-Summer-27 | preflight secret encrypt guide --from-stdin
apply site.yml
has_password second-Summer-27
