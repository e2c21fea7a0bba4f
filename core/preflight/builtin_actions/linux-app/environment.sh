# Written by preflight/linux-app.
{% for key, value in environment | items %}
export {{ key }}={{ value | string | quote }}
{% endfor %}
