#!/bin/bash
# An app has the links that pnpm makes, and the machine still has a copy in place of one of them.
mkdir -p app/drafts app/node_modules/{.bin,.pnpm/serve} /opt/app/node_modules/.bin
cat >app/node_modules/.pnpm/serve/cli <<'END'
#!/bin/sh
cat "$(dirname "$(readlink -f "$0")")/lib"
END
chmod +x app/node_modules/.pnpm/serve/cli
echo served >app/node_modules/.pnpm/serve/lib
ln -s .pnpm/serve app/node_modules/serve
ln -s ../serve/cli app/node_modules/.bin/serve
cp app/node_modules/.bin/serve /opt/app/node_modules/.bin/
echo logo | tee logo.svg app/drafts/icon.svg
ln -s ../logo.svg drafts/icon.svg app/

apply site.yml
prints served /opt/app/node_modules/.bin/serve
prints $'logo\nlogo' cat /opt/app/{logo,icon}.svg
not test -e /opt/app/drafts
