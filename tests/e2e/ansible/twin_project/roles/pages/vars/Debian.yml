pages_group: www-data
