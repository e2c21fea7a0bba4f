tasks:
  - {name: Page, file: {dest: out/page, content: new}}
  - {name: Cache, on_change: Page, directory: {path: /proc/self/cwd/out/cache, ensure: absent}}
