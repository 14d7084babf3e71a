using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The names of modes and rights in the HTTP API, the CLI and logs.</summary>
internal static class AccessNames
{
    public static string Of(AccessMode mode) => mode switch
    {
        AccessMode.Off => "off",
        AccessMode.Permissive => "permissive",
        _ => "enforced",
    };

    public static string Of(AccessRight right) => right switch
    {
        AccessRight.Read => "read",
        AccessRight.Write => "write",
        AccessRight.Admin => "admin",
        _ => "none",
    };

    public static AccessMode? ParseMode(string? name) => name switch
    {
        "off" => AccessMode.Off,
        "permissive" => AccessMode.Permissive,
        "enforced" => AccessMode.Enforced,
        _ => null,
    };

    public static AccessRight? ParseRight(string? name) => name switch
    {
        "read" => AccessRight.Read,
        "write" => AccessRight.Write,
        "admin" => AccessRight.Admin,
        _ => null,
    };
}
