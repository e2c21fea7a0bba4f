sign_fullscreen: no
sign_pages: [welcome, shop]
