become: true
tasks:
  - uses: preflight/linux-kiosk
    with:
      url: http://staff:example@127.0.0.1:8080/
      next_urls: ["127.0.0.1:8080/menu", "https://guest:a%2Fb@127.0.0.1/shop"]
      refresh_seconds: 60
      screen_hours: [tue-thu 09:30-18:00, sun 20:00-02:00]
