// Tests with nodes spend much of their time waiting for them, so one more runs at a time than the tests have processors.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
