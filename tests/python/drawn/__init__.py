"""Writes random programs, and compares what dunlin does with a model of plain Python objects.

step.py     one call while it is drawn, and the outcomes that are right for it
values.py   the types of values, with good, bad and unusual arguments
fields.py   the types of fields, with the model of each change
classes.py  draws the classes, and writes their source
cluster.py  the nodes, which run the statements
queries.py  draws queries
machine.py  the calls
"""
