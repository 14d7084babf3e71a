namespace AkkaKv.Cluster.Tests;

/// <summary>Drives one application and checks its data. The first failure is recorded and ends only this workload.</summary>
internal sealed class Workload(Application application)
{
    private static readonly TimeSpan ActionLimit = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The steps in each item at the latest verification.</summary>
    private Dictionary<string, long> _verified = [];
    private long _steps;
    private bool _isRunning;
    private StepRange? _expected;
    private ProcedureEffect _effect;

    public Application Application => application;

    /// <summary>The steps acknowledged since the latest verification.</summary>
    public long Steps => Interlocked.Read(ref _steps);

    public string? Failure { get; private set; }

    /// <summary>Sets how many of the <see cref="Steps"/> the next verification must find. The default is all of them.</summary>
    public void Expect(ProcedureEffect effect, StepRange steps)
    {
        _effect = effect;
        _expected = steps;
    }

    public Task StartAsync(InProcessCluster cluster) => AttemptAsync("start", () =>
    {
        if (_isRunning) return Task.CompletedTask;
        _isRunning = true;
        return application.StartAsync(cluster);
    });

    /// <summary>Also stops an application that has failed.</summary>
    public async Task StopAsync()
    {
        if (!_isRunning) return;
        _isRunning = false;
        await RecordFailureAsync("stop", application.StopAsync);
    }

    public async Task WriteAsync(int steps, string phase)
    {
        for (var step = 0; step < steps; step++) await AttemptAsync($"write {phase}", StepAsync);
    }

    public async Task WriteUntilAsync(Task done)
    {
        using var pace = new PeriodicTimer(WriteInterval);
        while (!done.IsCompleted && Failure is null)
        {
            await WriteAsync(1, "during the procedure");
            await pace.WaitForNextTickAsync();
        }
    }

    /// <summary>Performs a step that the cluster may refuse. The next verification shows whether a refused step changed anything.</summary>
    public Task WriteUnlessRefusedAsync(Func<Exception, bool> isRefusal) => AttemptAsync("write or be refused", async () =>
    {
        var error = await Record.ExceptionAsync(StepAsync);
        Assert.True(error is null || isRefusal(error), $"{error}");
    });

    public Task VerifyAsync(string phase) => AttemptAsync($"read {phase}", async () =>
    {
        var items = await application.ReadAsync();
        Assert.NotEmpty(items);
        foreach (var (item, steps) in items)
        {
            var added = _expected ?? new StepRange(Steps, Steps);
            var minimum = _verified.GetValueOrDefault(item) + added.Minimum;
            var maximum = _verified.GetValueOrDefault(item) + added.Maximum;
            Assert.True(steps >= minimum && steps <= maximum, $"'{item}' contains {steps} steps, but must contain {minimum} to {maximum}.");
        }

        await application.CheckAsync(_effect);
        _verified = items;
        _steps = 0;
        _expected = null;
        _effect = ProcedureEffect.Kept;
    });

    /// <summary>Runs an action that concerns only this application, unless the workload has already failed.</summary>
    public Task AttemptAsync(string what, Func<Task> action) => Failure is null ? RecordFailureAsync(what, action) : Task.CompletedTask;

    public void Fail(string what, Exception error) => Failure ??= $"Failed to {what}: {error}";

    private async Task StepAsync()
    {
        await application.WriteAsync();
        Interlocked.Increment(ref _steps);
    }

    private async Task RecordFailureAsync(string what, Func<Task> action)
    {
        var error = await Record.ExceptionAsync(() => action().WaitAsync(ActionLimit));
        if (error is not null) Fail(what, error);
    }
}
