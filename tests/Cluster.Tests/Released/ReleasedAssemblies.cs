using System.Reflection;
using System.Runtime.Loader;

namespace AkkaKv.Cluster.Tests;

/// <summary>Loads assemblies from a release's folder in preference to the current build. All others come from the runtime.</summary>
internal sealed class ReleasedAssemblies(string folder) : AssemblyLoadContext("the release")
{
    protected override Assembly? Load(AssemblyName name) =>
        Path.Combine(folder, $"{name.Name}.dll") is var file && File.Exists(file) ? LoadFromAssemblyPath(file) : null;
}
