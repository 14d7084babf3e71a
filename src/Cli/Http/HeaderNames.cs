namespace AkkaKv.Cli;

internal static class HeaderNames
{
    public const string Context = "X-AkkaKv-Context";
    public const string Version = "X-AkkaKv-Version";
    public const string WriteId = "X-AkkaKv-Write-Id";
    public const string Expiry = "X-AkkaKv-Expiry";
    public const string PrefixLength = "X-AkkaKv-Prefix-Length";
    public const string Cursor = "X-AkkaKv-Cursor";
    public const string Incomplete = "X-AkkaKv-Incomplete";
    public const string FieldOrder = "X-AkkaKv-Field-Order";
    public const string Siblings = "X-AkkaKv-Siblings";
    public const string UnseenReplaced = "X-AkkaKv-Unseen-Replaced";
    public const string Sloppy = "X-AkkaKv-Sloppy";
    public const string Remote = "X-AkkaKv-Remote";
    public const string Token = "X-AkkaKv-Token";
    public const string Login = "X-AkkaKv-Authorization";
    public const string ETag = "ETag";
}
