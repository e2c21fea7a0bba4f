#!/bin/bash
# A Vue page is copied as it is, and a generated settings file lives in the same folder.
apply site.yml
serve /srv/menu 8080
mentions '{{ dish.name }}' curl -sf http://127.0.0.1:8080/
prints 'Café Süd' jq -r .title /srv/menu/settings.json
prints '[4.5,true]' jq -c '[.dishes[0].price, .dishes[0].vegan]' /srv/menu/settings.json
