tags: {twins: false}
global: {child: true}
child: {color: null, grandchild: {note: top}}
