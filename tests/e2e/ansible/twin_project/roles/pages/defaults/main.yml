pages_title: From the defaults
pages:
  whales: {title: "Wale & Delfine, \"größer\"", mode: "0644"}
  staff: {title: "$HOME `id`", mode: "0640"}
