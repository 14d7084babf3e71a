namespace AkkaKv.Node;

/// <summary>Who may call a route.</summary>
internal enum RouteRule
{
    /// <summary>Anyone. Credentials are not checked.</summary>
    Open,

    /// <summary>Anyone, but credentials are checked if the request has them.</summary>
    Identity,

    /// <summary>Callers that may have rights to keys. The handler checks each message (<see cref="AccessControl.Check"/>).</summary>
    Keys,

    /// <summary>Callers with at least <see cref="ClusterAccess.Viewer"/>.</summary>
    Viewer,

    /// <summary>Callers with <see cref="ClusterAccess.Admin"/>.</summary>
    Admin,
}
