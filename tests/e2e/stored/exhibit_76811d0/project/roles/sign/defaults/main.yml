folder: '{{ "C:\new" }}'
