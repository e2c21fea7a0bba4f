colour: green
banner: "{{ greeting }} in {{ colour }}"
