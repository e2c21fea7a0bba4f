tasks:
  - name: Films
    tags: [films]
    sync: {src: films, dest: "/proc/self/cwd/machines/{{ target.name }}/films", delete: true}
  - name: Website
    tags: [website]
    sync: {src: dist, dest: "/proc/self/cwd/machines/{{ target.name }}/website", delete: true}
