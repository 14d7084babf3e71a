using AkkaKv.Cli.Tests;

namespace AkkaKv.Cluster.Tests;

/// <summary>The output of <c>.ci/release</c>. It is built once, unless <c>AKKAKV_RELEASE</c> names an existing one.</summary>
public sealed class BuiltRelease : IAsyncLifetime, IDisposable
{
    private readonly TemporaryFolder _temporary = new();
    private readonly string? _existing = Environment.GetEnvironmentVariable("AKKAKV_RELEASE");

    public string Folder => _existing ?? _temporary["release"];

    public string Packages => Path.Combine(Folder, "packages");

    public Task InitializeAsync() =>
        _existing is null ? Command.RunAsync(Command.Repository, "nice", "bash", ".ci/release", Folder) : Task.CompletedTask;

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _temporary.Dispose();
}
