namespace AkkaKv.Deployment.Tests;

/// <summary>A way to run the executable of a release. By default, it runs directly.</summary>
/// <param name="launcher">The executable, after an emulator if it needs one.</param>
internal class Platform(params string[] launcher)
{
    public int Nodes { get; init; } = 3;

    /// <summary>Starts a node that keeps its data in the working directory.</summary>
    public virtual string[] NodeArguments => ["node", "--set", "akkakv.node.data-directory=data"];

    /// <summary>The command line that runs the executable in a folder.</summary>
    public virtual string[] CommandLine(string folder, string[] arguments) => [.. launcher, .. arguments];
}
