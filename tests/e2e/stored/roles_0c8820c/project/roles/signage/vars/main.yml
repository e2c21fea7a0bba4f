url: "https://example.org/{{ page }}"
