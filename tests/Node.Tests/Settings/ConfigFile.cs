namespace AkkaKv.Node.Tests;

/// <summary>A temporary configuration file. Also locates the repository's own files.</summary>
internal sealed class ConfigFile : IDisposable
{
    private readonly TempDirectory _directory = new();

    public ConfigFile(string text) => File.WriteAllText(Path, text);

    public string Path => _directory["node.conf"];

    /// <summary>The path of a shipped configuration file.</summary>
    public static string Example(string name) => System.IO.Path.Combine(RepositoryRoot, "hocon", name);

    /// <summary>The full path of a repository file.</summary>
    public static string RepositoryFile(string path) => System.IO.Path.Combine(RepositoryRoot, path);

    private static string RepositoryRoot
    {
        get
        {
            var folder = new DirectoryInfo(AppContext.BaseDirectory);
            while (!File.Exists(System.IO.Path.Combine(folder.FullName, "AkkaKv.sln"))) folder = folder.Parent!;
            return folder.FullName;
        }
    }

    public void Dispose() => _directory.Dispose();
}
