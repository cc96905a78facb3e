<?php
// Comments appear at once, however quickly they follow each other.
add_filter('pre_comment_approved', fn() => 1);
add_filter('wp_is_comment_flood', '__return_false', 20);

add_action('rest_api_init', fn() => register_rest_route('site', '/about', [
    'permission_callback' => '__return_true',
    'callback' => fn() => [
        'release' => 'release 1',
        'invoices' => (int) $GLOBALS['wpdb']->get_var('select count(*) from invoices'),
    ],
]));
