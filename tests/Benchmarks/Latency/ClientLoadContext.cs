using System.Reflection;
using System.Runtime.Loader;

namespace AkkaKv.Benchmarks;

/// <summary>Runs this program with the client libraries of another build, whatever their version is.</summary>
internal sealed class ClientLoadContext(string folder) : AssemblyLoadContext
{
    public static int RunMain(string folder, string[] arguments)
    {
        var program = new ClientLoadContext(folder).LoadFromAssemblyPath(typeof(ClientLoadContext).Assembly.Location);
        return (int)program.EntryPoint!.Invoke(null, [arguments])!;
    }

    protected override Assembly? Load(AssemblyName assemblyName) =>
        assemblyName.Name is "AkkaKv.Core" or "AkkaKv.Client" or "AkkaKv.Protocol"
            ? LoadFromAssemblyPath(Path.Combine(folder, $"{assemblyName.Name}.dll"))
            : null;
}
