namespace AkkaKv.Cli;

/// <summary>One step of the tour, which demonstrates one design concept.</summary>
/// <param name="Name">The argument that selects this station.</param>
/// <param name="Title">The heading.</param>
/// <param name="Idea">A short explanation of the concept.</param>
/// <param name="ShowAsync">Runs the demonstration and leaves all nodes running.</param>
/// <param name="Try">A suggested exercise.</param>
internal sealed record Station(string Name, string Title, string Idea, Func<Guide, Task> ShowAsync, string Try)
{
    /// <summary>The data centers of a dedicated cluster with one node in each, or empty to use the shared cluster.</summary>
    public IReadOnlyList<string> DataCenters { get; init; } = [];
}
