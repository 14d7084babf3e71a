namespace AkkaKv.Deployment.Tests;

/// <summary>A copy of <c>docker/kubernetes</c> where a test can add overlays, as an operator would.</summary>
internal sealed class ManifestFolder : IDisposable
{
    /// <summary>The components of an overlay without TLS or logins.</summary>
    public const string Open = "../../components/anonymous, ../../components/plaintext";

    private readonly string _root = Directory.CreateTempSubdirectory("akkakv-manifests-").FullName;

    public ManifestFolder()
    {
        foreach (var file in Directory.EnumerateFiles(Files.Kubernetes(""), "*.yaml", SearchOption.AllDirectories))
            Write(Path.GetRelativePath(Files.Kubernetes(""), file), File.ReadAllText(file));
    }

    public string this[string path] => Path.Combine(_root, path);

    /// <summary>The existing overlays, as paths in this folder.</summary>
    public IEnumerable<string> Overlays => Directory.EnumerateDirectories(this["overlays"]).Order(StringComparer.Ordinal)
        .Select(folder => Path.GetRelativePath(_root, folder));

    /// <summary>Adds an overlay.</summary>
    /// <returns>Its path in this folder.</returns>
    public string Overlay(string name, string kustomization)
    {
        Write($"overlays/{name}/kustomization.yaml", $"apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n{kustomization}");
        return $"overlays/{name}";
    }

    /// <summary>Copies an overlay, replacing one string with another.</summary>
    /// <returns>The copy's path in this folder.</returns>
    public string Copy(string overlay, string name, string text, string instead)
    {
        foreach (var file in Directory.EnumerateFiles(this[overlay]))
            Write($"overlays/{name}/{Path.GetFileName(file)}", File.ReadAllText(file).Replace(text, instead, StringComparison.Ordinal));
        return $"overlays/{name}";
    }

    /// <summary>Renders an overlay with kustomize, as <c>kubectl apply -k</c> does.</summary>
    public async Task<Manifests> BuildAsync(string overlay)
    {
        var (exitCode, output, error) = await Command.TryRunAsync(Command.StartInfo("kustomize", ["build", this[overlay]]));
        Assert.True(exitCode == 0 && error.Length == 0, $"kustomize build {overlay}: {error}");
        return Manifests.Parse(output);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(this[path])!);
        File.WriteAllText(this[path], text);
    }
}
