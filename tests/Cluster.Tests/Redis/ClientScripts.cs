namespace AkkaKv.Cluster.Tests;

/// <summary>The programs in the Clients folder, and the wrappers from <c>.ci/install</c> that run them.</summary>
internal static class ClientScripts
{
    public const string Python = "python-with-redis";
    public const string NodeJs = "node-with-redis";

    public static string Folder => Path.Combine(Command.Repository, "tests", "Cluster.Tests", "Redis", "Clients");
}
