namespace AkkaKv.Cluster.Tests;

/// <summary>One test for each cell of <see cref="ProcedureTable"/>.</summary>
[Trait("Category", "Slow")]
public sealed class ProcedureTests(ProcedureResults results) : IClassFixture<ProcedureResults>
{
    public static TheoryData<string, string> SampleCells => CellsOf(ProcedureTable.Sample);

    public static TheoryData<string, string> AllCells => CellsOf(ProcedureTable.Procedures.Keys);

    [Theory]
    [MemberData(nameof(SampleCells))]
    public Task Application_should_survive_the_sample(string procedure, string application) => results.AssertAsync(procedure, application);

    [Theory]
    [MemberData(nameof(AllCells))]
    [Soak("procedures")]
    public Task Application_should_survive(string procedure, string application) => results.AssertAsync(procedure, application);

    private static TheoryData<string, string> CellsOf(IEnumerable<string> procedures)
    {
        var cells = new TheoryData<string, string>();
        foreach (var procedure in procedures)
        {
            foreach (var application in ProcedureTable.Applications.Keys) cells.Add(procedure, application);
        }

        return cells;
    }
}

/// <summary>Runs each procedure once, with all applications on one cluster, when the first of its cells is tested.</summary>
public sealed class ProcedureResults
{
    private readonly Dictionary<string, Task<Dictionary<string, string?>>> _runs = [];

    internal async Task AssertAsync(string procedure, string application)
    {
        if (!_runs.TryGetValue(procedure, out var run))
        {
            run = Task.Run(() => Scenario.RunAsync(ProcedureTable.Procedures[procedure]));
            _runs.Add(procedure, run);
        }

        var failures = await run;
        if (failures[application] is { } failure) Assert.Fail(failure);
    }
}
