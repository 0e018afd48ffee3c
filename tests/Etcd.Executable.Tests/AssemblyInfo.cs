// These tests mostly wait for processes.
[assembly: Xunit.v3.Parallelization(MaxThreads = 3)]
