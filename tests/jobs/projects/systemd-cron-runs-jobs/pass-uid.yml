become: true
tasks:
  - name: Pass the ID on
    for_each: [{name: visitor, uid: 1600}, {name: anna, uid: 1500}]
    user: {name: '{{ item.name }}', uid: '{{ item.uid }}'}
